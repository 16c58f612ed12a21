/** The choice of the theme. */
import type { JSX } from 'preact'
import { useTheme } from '../../theme.ts'
import { Choice, Panel } from '../../ui/index.ts'

export function Appearance (): JSX.Element {
  const [theme, setTheme] = useTheme()
  return (
    <Panel title="Appearance">
      <Choice
        label="Theme"
        value={theme}
        options={[['system', 'System'], ['light', 'Light'], ['dark', 'Dark']]}
        onChange={setTheme}
      />
    </Panel>
  )
}
