import '@fontsource-variable/geist-mono/wght.css';
import '@fontsource-variable/instrument-sans/wght.css';
import 'uplot/dist/uPlot.min.css';
import './style/base.css';
import './style/components.css';
import './style/environments.css';
import './style/forms.css';
import './style/pages.css';
import './style/reports.css';
import './style/services.css';
import { render } from 'preact';
import { handleOidcCallback } from './api/oidc.ts';
import { Console } from './console.tsx';
import { ignoreRepeatedInput } from './components/repeated-input.ts';

ignoreRepeatedInput();
const root = document.getElementById('console');
// The OIDC popup only forwards its callback and closes, so do not render the console in it.
if (root !== null && !handleOidcCallback()) render(<Console />, root);
