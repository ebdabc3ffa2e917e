// ACME account management (RFC 8555 §7.3).
import { unchanged } from '@lockstep/contract/engine';
import { isObject } from '@lockstep/contract/fields';
import { predatesRollback } from '@lockstep/contract/rollback';
import { generateUuid } from '@lockstep/contract/uuid';
import { idOf } from '../apply.ts';
import { type AcmeAnswer, type AcmeAsked, type KnownAccount, requireUsableAccount } from './acme-request.ts';
import { generateAnonymousAccountId, noEviction, reserveAccount } from './capacity.ts';
import type { Directory } from './directory.ts';
import { type AcmeKey, checkSignature, headerOf, isBoundBy, keyOf, payloadOf, thumbprintOf } from './jws.ts';
import { accountKey, bindingKey, ordersOfAccount, orderPrefix, thumbprintKey } from './keys.ts';
import { contactLengthMax, contactsMax, listedOrdersMax } from './limits.ts';
import { AcmeProblem } from './problem.ts';
import { type AcmeAccount, acmeAccountCodec, acmeBindingCodec } from '../facts.generated.ts';

/** Creates an account, or returns the existing account for the request's key. */
export async function newAccount(asked: AcmeAsked): Promise<AcmeAnswer> {
  const { call, directory, header, payload = {} } = asked;
  const { jwk } = header;
  if (jwk === undefined) throw new AcmeProblem('malformed', 'a new account request must include a jwk');
  const thumbprint = thumbprintOf(jwk.json);
  const known = call.state.get(thumbprintKey(thumbprint));
  if (known !== undefined) return knownAccount(asked, idOf(known));
  if (payload['onlyReturnExisting'] === true)
    throw new AcmeProblem('accountDoesNotExist', 'there is no account with this key');
  const account: AcmeAccount = {
    jwk: jwk.json,
    thumbprint,
    contacts: contactsOf(payload['contact']) ?? [],
    status: 'valid',
    createdMs: call.now,
    directory: directory.path,
    binding: await bindingOf(asked, jwk),
  };
  const isAnonymous = account.binding === '';
  const id = isAnonymous ? generateAnonymousAccountId(call, directory.config) : generateUuid(call.random);
  const eviction = isAnonymous ? await reserveAccount(call, id) : noEviction;
  return {
    status: 201,
    headers: { Location: accountUrl(directory, id) },
    body: accountReply(directory, { id, account }),
    facts: [...eviction.facts, { type: 'acmeAccountChanged', id, account }],
    expects: [
      ...eviction.expects,
      { kind: 'absent', key: thumbprintKey(thumbprint) },
      ...(isAnonymous ? [] : [unchanged(call.state, bindingKey(account.binding))]),
    ],
  };
}

const accountUrl = ({ url }: Directory, id: string): string => `${url}/account/${id}`;

function knownAccount({ call, directory }: AcmeAsked, id: string): AcmeAnswer {
  const stored = call.state.get(accountKey(id));
  const account = stored === undefined ? undefined : acmeAccountCodec.decode(stored);
  if (account === undefined || account.directory !== directory.path)
    throw new AcmeProblem('unauthorized', 'the key belongs to an account of another directory');
  requireUsableAccount(directory, account);
  return { headers: { Location: accountUrl(directory, id) }, body: accountReply(directory, { id, account }) };
}

function accountReply(directory: Directory, { id, account }: KnownAccount): object {
  return {
    status: account.status,
    contact: account.contacts,
    termsOfServiceAgreed: true,
    orders: `${accountUrl(directory, id)}/orders`,
  };
}

function contactsOf(raw: unknown): readonly string[] | undefined {
  if (raw === undefined) return undefined;
  const isRight =
    Array.isArray(raw) &&
    raw.length <= contactsMax &&
    raw.every(
      (each) =>
        typeof each === 'string' && each.length <= contactLengthMax && /^mailto:[^\s?,@]+@[^\s?,@]+$/.test(each),
    );
  if (!isRight)
    throw new AcmeProblem(
      'invalidContact',
      `contact must be at most ${contactsMax} addresses such as mailto:me@example.com`,
    );
  return raw;
}

/**
 * Verifies the external account binding and returns its ID. Returns an empty string if the binding is optional and
 * absent.
 */
async function bindingOf({ call, directory, header, payload = {} }: AcmeAsked, jwk: AcmeKey): Promise<string> {
  const binding = payload['externalAccountBinding'];
  if (binding === undefined) {
    if (directory.config.eabPolicy === 'not-required') return '';
    throw new AcmeProblem('externalAccountRequired', 'a new account requires an external account binding: see new-eab');
  }
  const refused = (detail: string): never => {
    throw new AcmeProblem('unauthorized', `the external account binding ${detail}`);
  };
  if (!isObject(binding)) return refused('must be an object');
  const { protected: head, payload: inner, signature } = binding;
  if (typeof head !== 'string' || typeof inner !== 'string' || typeof signature !== 'string')
    return refused('must be a JWS');
  const jws = { protected: head, payload: inner, signature };
  const { alg, kid = '', url } = headerOf(jws);
  const stored = call.state.get(bindingKey(kid));
  const known = stored === undefined ? undefined : acmeBindingCodec.decode(stored);
  if (alg !== 'HS256' || url !== header.url) return refused('must be signed with HS256 for the same URL');
  if (known === undefined || known.directory !== directory.path || !(await isBoundBy(jws, known.key)))
    return refused('is unknown, already used, or has an invalid signature');
  if (predatesRollback(call, bindingKey(kid))) return refused('predates a restore or recovery: request a new one');
  if (keyOf(payloadOf(jws)).json !== jwk.json) return refused('must contain the account key');
  return kid;
}

/** Reads an account, updates its contacts, or deactivates it permanently. */
export function changeAccount({ call, directory, payload }: AcmeAsked, { id, account }: KnownAccount): AcmeAnswer {
  const contacts = contactsOf(payload?.['contact']);
  const ends = payload?.['status'] === 'deactivated';
  if (contacts === undefined && !ends) return { body: accountReply(directory, { id, account }) };
  const changed = { ...account, contacts: contacts ?? account.contacts, status: ends ? 'deactivated' : account.status };
  return {
    body: accountReply(directory, { id, account: changed }),
    facts: [{ type: 'acmeAccountChanged', id, account: changed }],
    expects: [unchanged(call.state, accountKey(id))],
  };
}

export async function listOrders({ call, directory }: AcmeAsked, { id }: KnownAccount): Promise<AcmeAnswer> {
  const prefix = ordersOfAccount(id);
  const keys = await call.state.keys({ prefix, limit: listedOrdersMax });
  const path = orderPrefix.replace(/^acme\//, '');
  return { body: { orders: keys.map((key) => `${directory.url}/${path}${key.slice(prefix.length)}`) } };
}

/**
 * Rolls over the account key (RFC 8555 §7.3.5). The old key signs the outer JWS and the new key signs the inner JWS.
 */
export async function changeKey(
  { call, directory, header, payload = {} }: AcmeAsked,
  { id, account }: KnownAccount,
): Promise<AcmeAnswer> {
  const malformed = (detail: string): never => {
    throw new AcmeProblem('malformed', `the key change request ${detail}`);
  };
  const { protected: head, payload: inner, signature } = payload;
  if (typeof head !== 'string' || typeof inner !== 'string' || typeof signature !== 'string')
    return malformed('must contain a JWS signed with the new key');
  const jws = { protected: head, payload: inner, signature };
  const { jwk, url, alg } = headerOf(jws);
  if (jwk === undefined || url !== header.url) return malformed('must have the new jwk, and the same url');
  await checkSignature(jws, { alg }, jwk);
  const said = payloadOf(jws) ?? {};
  if (said['account'] !== accountUrl(directory, id) || keyOf(said['oldKey']).json !== account.jwk)
    return malformed('must name this account and its old key');
  const thumbprint = thumbprintOf(jwk.json);
  if (call.state.get(thumbprintKey(thumbprint)) !== undefined) return malformed('names a key that another account uses');
  const changed = { ...account, jwk: jwk.json, thumbprint };
  return {
    body: accountReply(directory, { id, account: changed }),
    facts: [{ type: 'acmeAccountChanged', id, account: changed }],
    expects: [unchanged(call.state, accountKey(id)), { kind: 'absent', key: thumbprintKey(thumbprint) }],
  };
}
