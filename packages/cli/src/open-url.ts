import { spawn } from 'node:child_process';

const openers: { readonly [platform: string]: readonly [command: string, ...args: string[]] } = {
  darwin: ['open'],
  win32: ['rundll32', 'url.dll,FileProtocolHandler'],
};

/** Opens a URL in the default browser. Failures are ignored, so callers should also print the URL. */
export function openUrl(url: string): void {
  // The URL comes from an OIDC provider that a tenant may have chosen, and the opener would also run a file or a URL
  // handler.
  if (!/^https?:\/\//i.test(url)) return;
  const [command, ...args] = openers[process.platform] ?? ['xdg-open'];
  const opener = spawn(command, [...args, url], { stdio: 'ignore', detached: true });
  opener.on('error', () => undefined);
  opener.unref();
}
