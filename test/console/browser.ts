import { existsSync } from 'node:fs';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';

const places = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

/** Debian's package `chromium`; undefined where none is installed. */
export function chromiumPath(): string | undefined {
  return places.find((path) => existsSync(path));
}

export async function openBrowser(executablePath: string): Promise<Browser> {
  // As root, in containers, it refuses to start with its own sandbox. It loads nothing but pages of this machine.
  return await chromium.launch({ executablePath, args: ['--no-sandbox'] });
}

export interface Visit {
  readonly page: Page;
  /** What went wrong in the page, other than answers that refuse. */
  readonly faults: readonly string[];
}

export async function visit(context: BrowserContext, address: string): Promise<Visit> {
  const page = await context.newPage();
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(error.message));
  page.on('console', (line) => {
    if (line.type() === 'error' && !line.text().startsWith('Failed to load resource')) faults.push(line.text());
  });
  await page.goto(`${address}/ui/`);
  return { page, faults };
}

export async function logIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByRole('navigation', { name: 'Rooms' }).waitFor();
}
