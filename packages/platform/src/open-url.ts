import { spawn } from 'node:child_process';
import { getOperatingSystem, getWindowsProgram } from './operating-system.ts';

/** Opens a URL in the default browser. Failures are ignored, so callers should also print the URL. */
export function openUrl(url: string): void {
  // The URL comes from an OIDC provider that a tenant may have chosen, and the opener would also run a file or a URL
  // handler.
  if (!/^https?:\/\//i.test(url)) return;
  const [program, ...args] = getOpener();
  const opener = spawn(program, [...args, url], { stdio: 'ignore', detached: true });
  opener.on('error', () => undefined);
  opener.unref();
}

function getOpener(): readonly [program: string, ...args: string[]] {
  const system = getOperatingSystem();
  if (system === 'windows') return [getWindowsProgram('rundll32'), 'url.dll,FileProtocolHandler'];
  return [system === 'macos' ? 'open' : 'xdg-open'];
}
