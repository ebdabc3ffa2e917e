// START HERE: one row for each route that needs only the state. What concerns a node's own devices is the server's.
import { type Call, defineEngine, type Engine, type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { shownHeadersMax, toldNodesMax } from '../limits.ts';
import { apply } from './apply.ts';
import { type AuditFact, auditFacts } from './facts.generated.ts';
import { headersKey, headsPrefix, readHeaders, readHeads } from './records.ts';

const route = routesOf<AuditFact>();
const header = caseInsensitiveField(
  textField({ description: 'Name of the header; case does not matter', required: true, max: 128 }),
);

export const auditEngine: Engine = defineEngine<AuditFact>({
  kind: 'audit',
  description: 'where requests are audited, and what proves it',
  facts: auditFacts,
  routes: [
    ...headerRoutes(),
    route({
      operation: 'read',
      path: 'audit-heads',
      summary: 'The newest audit line of each node and device, by which lockstep audit verify finds what was cut off',
      needsSudo: true,
      fields: {},
      handle: async ({ state }) => {
        const keys = await state.keys({ prefix: headsPrefix, limit: toldNodesMax });
        const heads = keys.flatMap((key) => {
          const node = key.slice(headsPrefix.length);
          return readHeads(state, Number(node)).map(({ device, run, sequence, hash, timeMs }) => {
            return { node, device, run, sequence, hash, time: new Date(timeMs).toISOString() };
          });
        });
        return { reply: { data: { heads } } };
      },
    }),
  ],
  apply,
});

function headerRoutes(): readonly Route<AuditFact>[] {
  const path = 'config/auditing/request-headers';
  return [
    route({
      operation: 'read',
      path,
      summary: 'Which headers of requests the audit shows',
      needsSudo: true,
      fields: {},
      handle: (call) => ({ reply: { data: { headers: headersReply(call) } } }),
    }),
    route({
      operation: 'read',
      path: `${path}/:header`,
      summary: 'Whether the audit shows a header',
      needsSudo: true,
      fields: { header },
      handle: (call, fields) => {
        const name = fields.header.toLowerCase();
        const found = headersReply(call)[name];
        if (found === undefined) throw new LockstepError('invalid-input', 'Could not find header in config');
        return { reply: { data: { [fields.header]: found } } };
      },
    }),
    route({
      operation: 'write',
      path: `${path}/:header`,
      summary: 'Have the audit show a header',
      needsSudo: true,
      fields: { header, hmac: booleanField({ description: 'Show its values as fingerprints', default: false }) },
      handle: (call, fields) => {
        const name = fields.header.toLowerCase();
        if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw fieldError('header', 'must be the name of a header');
        if (readHeaders(call.state).filter((other) => other.name !== name).length >= shownHeadersMax)
          throw new LockstepError('invalid-input', `at most ${shownHeadersMax} headers are shown`);
        return {
          facts: [{ type: 'auditedHeaderSet', name, isHashed: fields.hmac || isCredential(name) }],
          expects: [unchanged(call.state, headersKey)],
          reply: {},
        };
      },
    }),
    route({
      operation: 'delete',
      path: `${path}/:header`,
      summary: 'Have the audit show a header no longer',
      needsSudo: true,
      fields: { header },
      handle: (call, fields) => {
        const name = fields.header.toLowerCase();
        const isThere = readHeaders(call.state).some((other) => other.name === name);
        return { facts: isThere ? [{ type: 'auditedHeaderDeleted', name }] : [], reply: {} };
      },
    }),
  ];
}

/** What lets its bearer in is never shown, whatever is asked for. */
function isCredential(name: string): boolean {
  return ['authorization', 'cookie', 'proxy-authorization', 'x-vault-token'].includes(name);
}

function headersReply(call: Call): JsonObject {
  return Object.fromEntries(readHeaders(call.state).map(({ name, isHashed }) => [name, { hmac: isHashed }]));
}
