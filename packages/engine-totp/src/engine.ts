// START HERE: one row for each route. One-time passwords by the clock (Vault's totp): made for people's accounts elsewhere, or checked for ours.
import { defineEngine, type Engine, routesOf } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { listPage, listPageFields } from '@lockstep/contract/list-page';
import { apply } from './apply.ts';
import { checkCode, readCode } from './codes.ts';
import { type TotpFact, totpFacts } from './facts.generated.ts';
import { keyPrefix } from './keys.ts';
import { listedMax } from './limits.ts';
import { readKey } from './records.ts';
import { keyFields, nameField, writeKey } from './write-key.ts';

const route = routesOf<TotpFact>();
const name = { name: nameField };

export const totp: Engine = defineEngine<TotpFact>({
  kind: 'totp',
  description: 'time-based one-time passwords',
  facts: totpFacts,
  routes: [
    route({
      operation: 'list',
      path: 'keys',
      summary: 'List the keys',
      fields: listPageFields,
      handle: async (call, page) => ({
        reply: { data: { keys: await listPage(call.state, keyPrefix, page, listedMax) } },
      }),
    }),
    route({
      operation: 'read',
      path: 'keys/:name',
      summary: 'Read all of a key but the key itself',
      fields: name,
      handle: (call, asked) => {
        const key = readKey(call.state, asked.name);
        if (key === undefined) return { reply: {} };
        const { accountName: account_name, algorithm, digits, issuer, periodSeconds: period } = key;
        return { reply: { data: { account_name, algorithm, digits, issuer, period } } };
      },
    }),
    route({
      operation: 'write',
      path: 'keys/:name',
      summary: 'Make or submit a key',
      fields: keyFields,
      handle: writeKey,
    }),
    route({
      operation: 'delete',
      path: 'keys/:name',
      summary: 'Delete a key',
      fields: name,
      handle: (_call, asked) => ({ facts: [{ type: 'keyDeleted', name: asked.name }], reply: {} }),
    }),
    route({
      operation: 'read',
      path: 'code/:name',
      summary: 'Read the code of this moment',
      fields: name,
      handle: readCode,
    }),
    route({
      operation: 'write',
      path: 'code/:name',
      summary: 'Check a code',
      fields: { ...name, code: textField({ description: 'What somebody typed', default: '' }) },
      // Replaying the first response would accept a one-time password twice.
      onRepeat: 'supersede',
      handle: checkCode,
    }),
  ],
  apply,
});
