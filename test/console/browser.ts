import { existsSync } from 'node:fs';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';

const chromiumPaths = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

/** Returns the path of Chromium or Chrome, or undefined if neither is installed. */
export function findChromium(): string | undefined {
  return chromiumPaths.find((path) => existsSync(path));
}

export async function openBrowser(executablePath: string): Promise<Browser> {
  // Chromium's sandbox does not start as root in a container. The tests load only local pages.
  return await chromium.launch({ executablePath, args: ['--no-sandbox'] });
}

export interface ConsolePage {
  readonly page: Page;
  /** Uncaught exceptions and console errors, excluding failed HTTP requests. */
  readonly errors: readonly string[];
}

export async function openConsolePage(context: BrowserContext, address: string): Promise<ConsolePage> {
  const page = await context.newPage();
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (line) => {
    if (line.type() === 'error' && !line.text().startsWith('Failed to load resource')) errors.push(line.text());
  });
  await page.goto(`${address}/ui/`);
  return { page, errors };
}

export async function logIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
}
