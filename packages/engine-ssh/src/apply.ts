import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import {
  otpRecordCodec,
  roleCodec,
  type SshFact,
  storedIssuersCodec,
  zeroAddressRolesSetCodec,
} from './facts.generated.ts';
import { issuersStorageKey, otpStorageKey, roleKey, zeroAddressRolesKey } from './keys.ts';
import { type Issuers, readIssuers } from './records.ts';

export function applySshFact(state: WritableState, fact: SshFact): JsonObject | undefined {
  switch (fact.type) {
    case 'issuerAdded':
      return updateIssuers(state, ({ defaultId, issuers }) => ({
        defaultId: fact.isDefault ? fact.id : defaultId,
        issuers: [...issuers, fact],
      }));
    case 'issuerRenamed':
      return updateIssuers(state, ({ defaultId, issuers }) => ({
        defaultId,
        issuers: issuers.map((issuer) => (issuer.id === fact.id ? { ...issuer, name: fact.name } : issuer)),
      }));
    case 'issuersRemoved':
      return updateIssuers(state, ({ defaultId, issuers }) => ({
        defaultId: fact.ids.includes(defaultId) ? '' : defaultId,
        issuers: issuers.filter(({ id }) => !fact.ids.includes(id)),
      }));
    case 'defaultIssuerSet':
      return updateIssuers(state, ({ issuers }) => ({ defaultId: fact.id, issuers }));
    case 'roleWritten':
      state.put(roleKey(fact.name), roleCodec.encode(fact));
      return undefined;
    case 'roleDeleted':
      state.delete(roleKey(fact.name));
      return undefined;
    case 'zeroAddressRolesSet':
      if (fact.roles.length === 0) state.delete(zeroAddressRolesKey);
      else state.put(zeroAddressRolesKey, zeroAddressRolesSetCodec.encode(fact));
      return undefined;
    case 'otpGenerated':
      state.put(otpStorageKey(fact.hash), otpRecordCodec.encode(fact));
      return undefined;
    case 'otpConsumed':
      state.delete(otpStorageKey(fact.hash));
      return undefined;
    default:
      return fact satisfies never;
  }
}

function updateIssuers(state: WritableState, update: (before: Issuers) => Issuers): undefined {
  state.put(issuersStorageKey, storedIssuersCodec.encode(update(readIssuers(state))));
}
