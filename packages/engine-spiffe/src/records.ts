// Reads the mount's configuration and issuers.
import { assert, LockstepError } from '@lockstep/contract/errors';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Config, configCodec, type Issuer, type IssuerSet, issuerSetCodec } from './facts.generated.ts';
import { configKey, issuersKey } from './keys.ts';

/** The issuers of a configured mount, which always has an active one. */
export type Issuers = IssuerSet & { readonly active: Issuer };

/** The part of {@link Issuers} that holds keys and certificates. */
export type IssuerSlots = Pick<Issuers, 'active' | 'next' | 'retired' | 'retained' | 'parentRoots'>;

const decodeConfig = memoizeParser((bytes) => configCodec.decode(bytes));
const decodeIssuers = memoizeParser((bytes): Issuers => {
  const { active, ...rest } = issuerSetCodec.decode(bytes);
  assert(active !== undefined, 'a SPIFFE mount has no active issuer');
  return { ...rest, active };
});

export function findConfig(state: ReadableState): Config | undefined {
  const stored = state.get(configKey);
  return stored === undefined ? undefined : decodeConfig(stored);
}

export const requireConfig = (state: ReadableState): Config => findConfig(state) ?? throwNotConfigured();

export const requireIssuers = (state: ReadableState): Issuers =>
  decodeIssuers(state.get(issuersKey) ?? throwNotConfigured());

/** Returns the issuers in the trust bundle, oldest first. */
export const listIssuers = ({ retired, active, next }: IssuerSlots): readonly Issuer[] => [
  ...retired,
  active,
  ...(next === undefined ? [] : [next]),
];

/** Reports whether a fact has an active or next issuer that the state does not have in that place. */
export function changesSigningIssuers({ active, next }: IssuerSet, state: ReadableState): boolean {
  if (state.get(issuersKey) === undefined) return true;
  const stored = requireIssuers(state);
  return active?.jwtKeyId !== stored.active.jwtKeyId || (next !== undefined && next.jwtKeyId !== stored.next?.jwtKeyId);
}

/** Returns the root certificates of the trust domain, in DER. There are none if the parent has revoked them all. */
export const listRoots = (slots: IssuerSlots): readonly Uint8Array[] =>
  slots.active.chain.length > 0 ? slots.parentRoots : listIssuers(slots).map(({ certificate }) => certificate);

function throwNotConfigured(): never {
  throw new LockstepError(
    'failed-precondition',
    "the mount has no trust domain; write trust_domain to the mount's config",
  );
}
