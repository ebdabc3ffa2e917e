// Audit routes that need only replicated state. The server implements the routes that use a node's devices.
import { type Call, defineEngine, type Engine, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { listAllNames } from '@lockstep/contract/scan-keys';
import { applyAuditFact } from './apply.ts';
import { type AuditFact, auditFacts } from './facts.generated.ts';
import { auditChainHeadsPrefix, readAuditedHeaders, readAuditChainHeads } from './records.ts';

/** Maximum number of audited headers. Every request is checked for them. */
const auditedHeadersMax = 100;

const route = createRouteFactory<AuditFact>();
const header = caseInsensitiveField(
  textField({ description: 'Header name (case-insensitive)', required: true, max: 128 }),
);

export const auditEngine: Engine = defineEngine<AuditFact>({
  kind: 'audit',
  description: 'audit devices and hash chain heads',
  facts: auditFacts,
  routes: [
    ...createHeaderRoutes(),
    route.harmless({
      operation: 'read',
      path: 'audit-heads',
      summary:
        'Read the audit chain heads of each node and device, which lockstep audit verify uses to detect truncation',
      needsSudo: true,
      fields: {},
      handle: async ({ state }) => {
        const heads = (await listAllNames(state, auditChainHeadsPrefix)).flatMap((node) => {
          return readAuditChainHeads(state, Number(node)).map(({ device, run, sequence, hash, timeMs, nodeName }) => {
            return {
              node,
              ...(nodeName === '' ? {} : { node_name: nodeName }),
              device,
              run,
              sequence,
              hash,
              time: new Date(timeMs).toISOString(),
            };
          });
        });
        return { reply: { data: { heads } } };
      },
    }),
  ],
  apply: applyAuditFact,
});

function createHeaderRoutes(): readonly Route<AuditFact>[] {
  const path = 'config/auditing/request-headers';
  return [
    route.harmless({
      operation: 'read',
      path,
      summary: 'List the audited request headers',
      needsSudo: true,
      fields: {},
      handle: (call) => ({ reply: { data: { headers: formatHeaders(call) } } }),
    }),
    route.harmless({
      operation: 'read',
      path: `${path}/:header`,
      summary: 'Read the audit settings of a request header',
      needsSudo: true,
      fields: { header },
      handle: (call, fields) => {
        const name = fields.header.toLowerCase();
        const found = formatHeaders(call)[name];
        if (found === undefined) throw new LockstepError('invalid-input', 'Could not find header in config');
        return { reply: { data: { [fields.header]: found } } };
      },
    }),
    route.reviewed({
      operation: 'write',
      path: `${path}/:header`,
      summary: 'Enable auditing of a request header',
      needsSudo: true,
      fields: {
        header,
        hmac: booleanField({ description: 'Log an HMAC of the value instead of the value', default: false }),
      },
      handle: (call, fields) => {
        const name = fields.header.toLowerCase();
        if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw fieldError('header', 'must be a valid header name');
        if (readAuditedHeaders(call.state).filter((other) => other.name !== name).length >= auditedHeadersMax)
          throw new LockstepError('invalid-input', `at most ${auditedHeadersMax} headers can be audited`);
        return { facts: [{ type: 'auditedHeaderSet', name, isHashed: fields.hmac || isCredential(name) }], reply: {} };
      },
    }),
    route.reviewed({
      operation: 'delete',
      path: `${path}/:header`,
      summary: 'Disable auditing of a request header',
      needsSudo: true,
      fields: { header },
      handle: (call, fields) => {
        const name = fields.header.toLowerCase();
        const exists = readAuditedHeaders(call.state).some((other) => other.name === name);
        return { facts: exists ? [{ type: 'auditedHeaderDeleted', name }] : [], reply: {} };
      },
    }),
  ];
}

/** Reports whether a header carries credentials. Such headers are always hashed, regardless of `hmac`. */
function isCredential(name: string): boolean {
  return ['authorization', 'cookie', 'proxy-authorization', 'x-vault-mfa', 'x-vault-token'].includes(name);
}

function formatHeaders(call: Call): JsonObject {
  return Object.fromEntries(readAuditedHeaders(call.state).map(({ name, isHashed }) => [name, { hmac: isHashed }]));
}
