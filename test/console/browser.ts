import { existsSync } from 'node:fs';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';
import { hasPrecondition } from './exempt-paths.ts';

/** The headless shell comes first, because it opens a profile in half the time. */
const chromiumPaths = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
];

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
  page.on('request', (request) => {
    if (hasPrecondition(request)) return;
    const message = `${request.method()} ${request.url()} has no precondition`;
    errors.push(message);
    // An uncaught exception also fails a test that does not look at `errors`.
    queueMicrotask(() => {
      throw new Error(message);
    });
  });
  await page.goto(`${address}/ui/`);
  return { page, errors };
}

/** Opens the console in a new browser profile, which shares no cookie with other pages. */
export async function openSeparateConsolePage(browser: Browser, address: string): Promise<ConsolePage> {
  const permissions = ['clipboard-read', 'clipboard-write'];
  const context = await browser.newContext({ ignoreHTTPSErrors: true, locale: 'en-GB', permissions });
  context.setDefaultTimeout(60_000);
  return await openConsolePage(context, address);
}

/** Closes a dialog that shows the only copy of something. */
export async function closeOnlyCopy(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Done', exact: true }).press('Enter');
  await page.getByRole('button', { name: 'Close for good' }).press('Enter');
}

export async function chooseUnlistedMethod(page: Page, name: string): Promise<void> {
  await page.getByRole('tablist').waitFor();
  const others = page.getByRole('button', { name: 'Other methods' });
  if (await others.isVisible()) await others.press('Enter');
  await page.getByRole('tab', { name }).click();
}

export async function logInWithPassword(page: Page, username: string, password: string): Promise<void> {
  await chooseUnlistedMethod(page, 'User name');
  await page.getByRole('textbox', { name: 'User name' }).fill(username);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
}

/** Logs out, and agrees to discard any unsaved input. */
export async function logOut(page: Page): Promise<void> {
  const loginPage = page.getByRole('heading', { name: /^Log in to/ });
  const confirmation = page.getByRole('dialog').getByRole('button', { name: 'Log out' });
  await page.getByRole('button', { name: 'Log out' }).click();
  await loginPage.or(confirmation).waitFor();
  if (await confirmation.isVisible()) await confirmation.click();
  await loginPage.waitFor();
}

export async function logIn(page: Page, token: string): Promise<void> {
  await page.getByRole('tab', { name: 'Token' }).click();
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
}
