import type { Runtime } from 'node:inspector';

/** A category of CPU time in a node or client. */
export type Part = (typeof parts)[number];

/** Categories in request-processing order, followed by runtime overhead. */
export const parts = [
  'client',
  'sockets and tls',
  'door http',
  'door grpc',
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
  readonly from: string;
  readonly part: Part;
  /** Calling categories that keep the time spent in this shared library. */
  readonly unlessFor?: readonly Part[];
}

// The first matching rule wins. Unmatched time in Node.js and libraries is attributed to the caller.
const rules: readonly Rule[] = [
  { from: '/packages/client/', part: 'client' },
  { from: '/benchmarks/', part: 'client' },
  { from: '/test/support/', part: 'client' },
  { from: '/server/src/listeners/http/', part: 'door http' },
  { from: '/server/src/listeners/json-body', part: 'door http' },
  { from: '/server/src/listeners/grpc/', part: 'door grpc' },
  { from: '/server/src/listeners/', part: 'request' },
  { from: '/contract/src/fields', part: 'fields and codec' },
  { from: '/contract/src/wire', part: 'fields and codec' },
  { from: '/packages/auth/', part: 'token and policy' },
  { from: '/packages/policy/', part: 'token and policy' },
  { from: '/server/src/request/caller-acl', part: 'token and policy' },
  { from: '/server/src/request/admit', part: 'token and policy' },
  { from: '/server/src/request/resolve-mount', part: 'token and policy' },
  { from: '/contract/src/route-table', part: 'token and policy' },
  { from: '/engine-system/src/mount-table', part: 'token and policy' },
  { from: '/engine-pki/src/apply', part: 'apply' },
  { from: '/x509/src/generate-key', part: 'key and signature' },
  { from: '/x509/src/sign-der', part: 'key and signature' },
  { from: '/x509/src/der', part: 'der' },
  { from: '/engine-pki/src/leaf', part: 'der' },
  { from: '/x509/src/extensions', part: 'der' },
  { from: '/x509/src/general-names', part: 'der' },
  { from: '/x509/src/subject', part: 'der' },
  { from: '/x509/src/pem', part: 'der' },
  { from: '/packages/engine-pki/', part: 'handler' },
  { from: '/packages/audit/', part: 'audit' },
  { from: '/server/src/request/audited-requests', part: 'audit' },
  { from: '/prom-client/', part: 'metrics' },
  { from: '/server/src/telemetry/metrics/', part: 'metrics' },
  { from: '/server/src/apply/transaction', part: 'transaction' },
  { from: '/server/src/apply/pending-writes', part: 'transaction' },
  { from: '/core/src/peers/', part: 'peers' },
  { from: '/core/src/log/', part: 'log' },
  { from: '/packages/core/', part: 'raft' },
  { from: '/packages/seal/', part: 'seal' },
  { from: '/packages/storage/', part: 'state' },
  { from: '/server/src/apply/machine', part: 'apply' },
  { from: '/server/src/apply/apply-', part: 'apply' },
  { from: '/packages/server/', part: 'request' },
  { from: '/@grpc/', part: 'door grpc', unlessFor: ['peers', 'client'] },
  { from: 'node:internal/http2', part: 'door grpc', unlessFor: ['peers', 'client'] },
  { from: 'node:http2', part: 'door grpc', unlessFor: ['peers', 'client'] },
  { from: 'node:_http', part: 'door http', unlessFor: ['client'] },
];

/** Returns the category of a frame's self time, or undefined if neither the frame nor its callers have one. */
export function partOf(frame: Runtime.CallFrame, callersPart: Part | undefined): Part | undefined {
  if (frame.functionName === '(garbage collector)') return 'gc';
  if (frame.functionName === '(program)') return 'native';
  const rule = rules.find(({ from }) => frame.url.includes(from));
  if (rule === undefined) return callersPart ?? startedBy(frame);
  return callersPart !== undefined && rule.unlessFor?.includes(callersPart) === true ? callersPart : rule.part;
}

/** Categorizes a frame called directly by the event loop: socket I/O, a timer or a promise continuation. */
function startedBy(frame: Runtime.CallFrame): Part | undefined {
  if (/^node:(net|tls|_tls|internal\/(stream|tls|js_stream))/.test(frame.url)) return 'sockets and tls';
  return frame.url.startsWith('node:') ? 'timers and promises' : undefined;
}

/** Returns whether a frame is idle time or inspector overhead. */
export function isOutside(frame: Runtime.CallFrame): boolean {
  return frame.functionName === '(idle)' || frame.url === 'node:inspector';
}
