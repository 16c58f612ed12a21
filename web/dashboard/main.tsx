/** The dashboard's entry point. */
import { render } from 'preact'
import { App } from './app.tsx'
import { takeJoinLink, takeToken } from './session/start.ts'
import { applyTheme, storedTheme } from './theme.ts'
import './styles/index.css'

applyTheme(storedTheme())
takeToken()
const root = document.getElementById('app')
if (root !== null) render(<App link={takeJoinLink()} />, root)
