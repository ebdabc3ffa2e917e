import { type Call, type Decision, observe } from '@lockstep/contract/engine';
import { predatesRollback } from '@lockstep/contract/rollback';
import { provenClaims, requireFlow, unknownFlow } from './callback.ts';
import { pending } from './exchange-code.ts';
import { confirmedLoginCodec, type JwtFact, jwtLoginCodec } from './facts.generated.ts';
import { grantLogin, loginByClaims } from './grant.ts';
import { agreedKey } from './keys.ts';
import { roles } from './write-role.ts';

/** Polls a direct or device login. Throws `authorization_pending` until the user has approved it. */
export async function pollFlow(
  call: Call,
  fields: { readonly state: string; readonly client_nonce: string },
): Promise<Decision<JwtFact>> {
  const { config, flow } = requireFlow(call, fields.state);
  if (flow.mode === 'client' || !flow.isBegunBy(fields.client_nonce)) throw unknownFlow();
  if (flow.mode === 'device') {
    const { role, claims, expects } = await provenClaims(call, config, { flow, code: '' });
    return { expects, reply: {}, login: grantLogin(role, loginByClaims(role, claims)) };
  }
  const { value, unchanged } = observe(call.state, agreedKey(flow.id));
  if (value === undefined) throw pending();
  if (predatesRollback(call, agreedKey(flow.id))) throw unknownFlow();
  const found = roles.find(call.state, flow.roleName);
  if (found === undefined) throw unknownFlow();
  return {
    facts: [{ type: 'confirmedLoginDeleted', id: flow.id }],
    expects: [found.unchanged, unchanged],
    reply: {},
    login: grantLogin(found.role, jwtLoginCodec.decode(confirmedLoginCodec.decode(value).login)),
  };
}

/** Deletes a confirmed login that its client did not collect in time. */
export function forgetAgreed(key: string): Decision<JwtFact> {
  return { facts: [{ type: 'confirmedLoginDeleted', id: key.slice(agreedKey('').length) }], reply: {} };
}
