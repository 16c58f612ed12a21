/** The dashboard's entry point. */
import { render } from 'preact'
import { missingFunctions } from '../check-page.ts'
import { oldestBrowsers } from '../errors.ts'
import { App } from './app.tsx'
import { takeJoinLink, takeToken } from './session/start.ts'
import { applyTheme, storedTheme } from './theme.ts'
import './styles/index.css'

applyTheme(storedTheme())
takeToken()
const root = document.getElementById('app')
const outdated = (
  <main class="main">
    <h1>This browser is too old</h1>
    <p>The dashboard needs {oldestBrowsers}.</p>
  </main>
)
if (root !== null) render(missingFunctions().length > 0 ? outdated : <App link={takeJoinLink()} />, root)
