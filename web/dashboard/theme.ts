/** Selects the light, dark or system theme. */
import { useState } from 'preact/hooks'

export type Theme = 'system' | 'light' | 'dark'
const key = 'pinswarm:theme'

/** Returns the theme saved on this device. */
export function storedTheme (): Theme {
  try {
    const value = localStorage.getItem(key)
    return value === 'light' || value === 'dark' ? value : 'system'
  } catch {
    return 'system'
  }
}

/** Applies the theme to the page and saves it. */
export function applyTheme (theme: Theme): void {
  if (theme === 'system') delete document.documentElement.dataset['theme']
  else document.documentElement.dataset['theme'] = theme
  try {
    if (theme === 'system') localStorage.removeItem(key)
    else localStorage.setItem(key, theme)
  } catch {
    // Ignores the error. If the browser blocks storage, the theme is applied but not saved.
  }
}

/** Returns the current theme and its setter, for the Settings view. */
export function useTheme (): readonly [Theme, (theme: Theme) => void] {
  const [theme, setTheme] = useState(storedTheme)
  return [theme, (next) => {
    applyTheme(next)
    setTheme(next)
  }]
}
