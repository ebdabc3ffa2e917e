import type { Decision, Reply } from '@lockstep/contract/engine';
import type { JwtFact } from './facts.generated.ts';
import type { Flow } from './flow-state.ts';

/** Nothing but the page itself, in no frame: nobody else can have the button pressed. */
const headers = {
  'Content-Security-Policy': "default-src 'none'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
};

function page(body: string): Reply {
  const html = `<!doctype html><html lang="en"><meta charset="utf-8"><title>Lockstep</title>\n${body}\n`;
  return { raw: { contentType: 'text/html; charset=utf-8', body: Buffer.from(html) }, http: { status: 200, headers } };
}

function escaped(text: string): string {
  return text.replaceAll(/[^\w .:-]/g, (character) => `&#${character.codePointAt(0)};`);
}

/** Asks the user whether it was he who began the login, before anything is done with his code. */
export function askUser(flow: Flow, sent: { readonly state: string; readonly code: string }): Decision<JwtFact> {
  const hidden = { state: sent.state, code: sent.code, confirmation: flow.confirmation };
  const inputs = Object.entries(hidden).map(
    ([name, value]) => `<input type="hidden" name="${name}" value="${escaped(value)}">`,
  );
  return {
    reply: page(`<h1>Log in?</h1>
<p>A program at the address <b>${escaped(flow.clientAddress)}</b> asks to be logged in as you, to the role <b>${escaped(flow.roleName)}</b>.</p>
<p>If you did not just start that yourself, close this window.</p>
<form method="get">${inputs.join('')}<button>Yes, log it in</button></form>`),
  };
}

export const tellUser: Reply = page(
  '<h1>Logged in</h1>\n<p>The program that asked goes on. You can close this window.</p>',
);
