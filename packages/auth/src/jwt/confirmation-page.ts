import type { Decision, Reply } from '@lockstep/contract/engine';
import type { JwtFact } from './facts.generated.ts';
import type { OidcFlow } from './flow-state.ts';

/** Security headers that block external resources and framing, to prevent clickjacking. */
const headers = {
  'Content-Security-Policy': "default-src 'none'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
};

function renderPage(body: string, head = ''): Reply {
  const html = `<!doctype html><html lang="en"><meta charset="utf-8"><title>Lockstep</title>${head}\n${body}\n`;
  return { raw: { contentType: 'text/html; charset=utf-8', body: Buffer.from(html) }, http: { status: 200, headers } };
}

function escapeHtml(text: string): string {
  return text.replaceAll(/[^\w .:-]/g, (character) => `&#${character.codePointAt(0)};`);
}

/** Renders a page that asks the user to confirm the login before the authorization code is redeemed. */
export function renderConfirmationPage(
  flow: OidcFlow,
  callback: { readonly state: string; readonly code: string },
): Decision<JwtFact> {
  const hidden = { state: callback.state, code: callback.code, confirmation: flow.confirmation };
  const inputs = Object.entries(hidden).map(
    ([name, value]) => `<input type="hidden" name="${name}" value="${escapeHtml(value)}">`,
  );
  return {
    reply: renderPage(`<h1>Log in?</h1>
<p>An application at <b>${escapeHtml(flow.clientAddress)}</b> wants to log in as you with the role <b>${escapeHtml(flow.roleName)}</b>.</p>
<p>If you did not start this login, close this window.</p>
<form method="get">${inputs.join('')}<button>Confirm login</button></form>`),
  };
}

export const loginSuccessPage: Reply = renderPage(
  '<h1>Logged in</h1>\n<p>Return to the application. You can close this window.</p>',
);

export const responseReceivedPage: Reply = renderPage('<p>Return to the application to complete the login.</p>');

/**
 * Renders a page that opens `url`. A redirect status would be subject to the `form-action` policy of the provider's
 * page.
 */
export function renderRedirectPage(url: URL): Reply {
  const href = escapeHtml(url.href);
  return renderPage(
    `<p><a href="${href}">Complete the login</a></p>`,
    `<meta http-equiv="refresh" content="0;url=${href}">`,
  );
}
