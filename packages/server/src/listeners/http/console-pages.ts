// Serves the web console's static files under /ui/. They contain no cluster data, so no token is required.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname, join } from 'node:path';

interface Page {
  readonly type: string;
  readonly body: Buffer;
  /** Whether the file name includes a content hash, so that the file can be cached indefinitely. */
  readonly isImmutable: boolean;
}

/** Serves a console request. Returns false if the request is not for the console. */
export type ConsoleHandler = (request: IncomingMessage, response: ServerResponse) => boolean;

const contentTypes: { readonly [extension: string]: string } = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/** Content security policy: allows resources from this node only, and forbids framing. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "font-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');
const securityHeaders: readonly (readonly [string, string])[] = [
  ['Content-Security-Policy', policy],
  ['Referrer-Policy', 'no-referrer'],
  ['X-Content-Type-Options', 'nosniff'],
  ['X-Frame-Options', 'DENY'],
];

/** Prevents a page that opened the console from navigating it afterwards. */
const openerPolicyHeader: readonly [string, string] = ['Cross-Origin-Opener-Policy', 'same-origin-allow-popups'];

/**
 * The authorization endpoint that an OIDC provider advertises, with the provider's namespace. The pattern must equal
 * that in the console's `api/authorization.ts`. Any other path would show the whole console without the opener policy.
 */
export const authorizationPath: RegExp = /^\/ui\/vault\/(?:[^/]+\/)*identity\/oidc\/provider\/\w[\w.-]*\/authorize$/;

/**
 * Loads the console's files into memory and returns their handler. If the console is not built, the 404 page explains
 * how to build it.
 */
export function createConsoleHandler(folder: string): ConsoleHandler {
  const pages = readPages(folder);
  return (request, response) => {
    const [path = '', query] = (request.url ?? '').split('?', 2);
    if (path !== '/' && path !== '/ui' && !path.startsWith('/ui/')) return false;
    if (request.method !== 'GET' && request.method !== 'HEAD') return false;
    const redirect = getRedirect(path, query);
    if (redirect !== undefined) {
      response.writeHead(307, { Location: redirect, 'Content-Length': 0 }).end();
      return true;
    }
    // An OIDC provider redirects to the callback path, with the result in the query.
    const isOidcCallback = path.endsWith('/oidc/callback') && query !== undefined;
    const mayBePopup = isOidcCallback || authorizationPath.test(path);
    const page = pages.get(path === '/ui/' || mayBePopup ? '/ui/index.html' : path);
    // Omit the opener policy in the popup of an OIDC login. The policy would detach the popup from the window that
    // opened it, and the popup could then neither report its result nor close itself.
    if (!mayBePopup) response.setHeader(...openerPolicyHeader);
    send(request, response, page !== undefined && mayBePopup ? relocatePage(page, path) : page);
    return true;
  };
}

/** Adapts the relative URLs of the index page to a path below `/ui/`. */
function relocatePage(index: Page, path: string): Page {
  const up = '../'.repeat(path.slice('/ui/'.length).split('/').length - 1);
  return { ...index, body: Buffer.from(index.body.toString().replaceAll('="./', `="./${up}`)) };
}

function readPages(folder: string): ReadonlyMap<string, Page> {
  if (!existsSync(folder)) return new Map();
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return new Map(
    files.map(({ parentPath, name }) => {
      const file = join(parentPath, name);
      const path = `/ui${file.slice(folder.length).replaceAll('\\', '/')}`;
      const type = contentTypes[extname(name)] ?? 'application/octet-stream';
      return [path, { type, body: readFileSync(file), isImmutable: path.startsWith('/ui/assets/') }];
    }),
  );
}

function getRedirect(path: string, query = ''): string | undefined {
  const isForeign = path === '/' || path === '/ui' || /^\/ui\/vault(?!.*\/oidc\/callback$)/.test(path);
  if (!isForeign || authorizationPath.test(path)) return undefined;
  const namespace = new URLSearchParams(query).get('namespace');
  const target = namespace === null ? '/ui/' : `/ui/?namespace=${encodeURIComponent(namespace)}`;
  // Redirect the URLs of secrets in Vault's UI to the console, because other tools still generate such links.
  const secret = /^\/ui\/vault\/secrets\/([^/]+)\/(?:kv|show|edit|list)\/(.*)$/.exec(path);
  return secret === null ? target : `${target}#/secrets/${secret[1]}/${secret[2]}`;
}

function send(request: IncomingMessage, response: ServerResponse, page: Page | undefined): void {
  const { type, body, isImmutable } = page ?? notFoundPage;
  for (const [name, value] of securityHeaders) response.setHeader(name, value);
  response.writeHead(page === undefined ? 404 : 200, {
    'Content-Type': type,
    'Content-Length': body.byteLength,
    'Cache-Control': isImmutable ? 'public, max-age=31536000, immutable' : 'no-cache',
  });
  response.end(request.method === 'HEAD' ? undefined : body);
}

const notFoundPage: Page = {
  type: 'text/plain; charset=utf-8',
  body: Buffer.from('No such page. The console is at /ui/; in a checkout, `npm run setup` builds it.\n'),
  isImmutable: false,
};
