import type { Runtime } from 'node:inspector';

/** A category of CPU time in a node or client. */
export type ProfileCategory = (typeof profileCategories)[number];

/** Categories in request-processing order, followed by runtime overhead. */
export const profileCategories = [
  'client',
  'sockets and tls',
  'http listener',
  'grpc listener',
  'request',
  'fields and codec',
  'token and policy',
  'handler',
  'key and signature',
  'der',
  'audit',
  'metrics',
  'transaction',
  'raft',
  'peers',
  'log',
  'seal',
  'apply',
  'state',
  'timers and promises',
  'other',
  'gc',
  'native',
] as const;

interface Rule {
  /** Substring of the module's URL. */
  readonly urlFragment: string;
  readonly category: ProfileCategory;
  /**
   * Overrides this rule: if the calling function belongs to one of these categories, the time is attributed to that
   * category.
   */
  readonly unlessCalledBy?: readonly ProfileCategory[];
}

// The first matching rule wins. Unmatched time in Node.js and libraries is attributed to the caller.
const rules: readonly Rule[] = [
  { urlFragment: '/packages/client/', category: 'client' },
  { urlFragment: '/benchmarks/', category: 'client' },
  { urlFragment: '/test/support/', category: 'client' },
  { urlFragment: '/server/src/listeners/http/', category: 'http listener' },
  { urlFragment: '/server/src/listeners/json-body', category: 'http listener' },
  { urlFragment: '/server/src/listeners/grpc/', category: 'grpc listener' },
  { urlFragment: '/server/src/listeners/', category: 'request' },
  { urlFragment: '/contract/src/fields', category: 'fields and codec' },
  { urlFragment: '/contract/src/base/wire', category: 'fields and codec' },
  { urlFragment: '/packages/auth/', category: 'token and policy' },
  { urlFragment: '/packages/policy/', category: 'token and policy' },
  { urlFragment: '/server/src/request/caller-acl', category: 'token and policy' },
  { urlFragment: '/server/src/request/admit', category: 'token and policy' },
  { urlFragment: '/server/src/request/routing/resolve-mount', category: 'token and policy' },
  { urlFragment: '/contract/src/route-table', category: 'token and policy' },
  { urlFragment: '/engine-system/src/mount-table', category: 'token and policy' },
  { urlFragment: '/engine-pki/src/apply', category: 'apply' },
  { urlFragment: '/x509/src/generate-key', category: 'key and signature' },
  { urlFragment: '/x509/src/sign-der', category: 'key and signature' },
  { urlFragment: '/x509/src/public-key', category: 'key and signature' },
  { urlFragment: '/x509/src/der', category: 'der' },
  { urlFragment: '/engine-pki/src/leaf', category: 'der' },
  { urlFragment: '/x509/src/extensions', category: 'der' },
  { urlFragment: '/x509/src/general-names', category: 'der' },
  { urlFragment: '/x509/src/subject', category: 'der' },
  { urlFragment: '/x509/src/pem', category: 'der' },
  { urlFragment: '/packages/engine-pki/', category: 'handler' },
  { urlFragment: '/packages/engine-spiffe/', category: 'handler' },
  { urlFragment: '/packages/audit/', category: 'audit' },
  { urlFragment: '/server/src/request/audited-requests', category: 'audit' },
  { urlFragment: '/prom-client/', category: 'metrics' },
  { urlFragment: '/server/src/telemetry/metrics/', category: 'metrics' },
  { urlFragment: '/server/src/apply/transaction', category: 'transaction' },
  { urlFragment: '/server/src/apply/pending-writes', category: 'transaction' },
  { urlFragment: '/core/src/peers/', category: 'peers' },
  { urlFragment: '/core/src/log/', category: 'log' },
  { urlFragment: '/packages/core/', category: 'raft' },
  { urlFragment: '/packages/seal/', category: 'seal' },
  { urlFragment: '/packages/storage/', category: 'state' },
  { urlFragment: '/server/src/apply/machine', category: 'apply' },
  { urlFragment: '/server/src/apply/apply-', category: 'apply' },
  { urlFragment: '/packages/server/', category: 'request' },
  { urlFragment: '/@grpc/', category: 'grpc listener', unlessCalledBy: ['peers', 'client'] },
  { urlFragment: 'node:internal/http2', category: 'grpc listener', unlessCalledBy: ['peers', 'client'] },
  { urlFragment: 'node:http2', category: 'grpc listener', unlessCalledBy: ['peers', 'client'] },
  { urlFragment: 'node:_http', category: 'http listener', unlessCalledBy: ['client'] },
];

/** Returns the CPU time category of a stack frame, or undefined if no rule matches the frame or its callers. */
export function categorizeFrame(
  frame: Runtime.CallFrame,
  callerCategory: ProfileCategory | undefined,
): ProfileCategory | undefined {
  if (frame.functionName === '(garbage collector)') return 'gc';
  if (frame.functionName === '(program)') return 'native';
  const rule = rules.find(({ urlFragment: from }) => frame.url.includes(from));
  if (rule === undefined) return callerCategory ?? categorizeRootFrame(frame);
  return callerCategory !== undefined && rule.unlessCalledBy?.includes(callerCategory) === true
    ? callerCategory
    : rule.category;
}

/** Categorizes a frame called directly by the event loop: socket I/O, a timer or a promise continuation. */
function categorizeRootFrame(frame: Runtime.CallFrame): ProfileCategory | undefined {
  if (/^node:(net|tls|_tls|internal\/(stream|tls|js_stream))/.test(frame.url)) return 'sockets and tls';
  return frame.url.startsWith('node:') ? 'timers and promises' : undefined;
}

/** Returns whether a frame is idle time or inspector overhead. */
export function isIgnoredFrame(frame: Runtime.CallFrame): boolean {
  return frame.functionName === '(idle)' || frame.url === 'node:inspector';
}
