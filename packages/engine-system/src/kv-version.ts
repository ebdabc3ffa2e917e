import { LockstepError } from '@lockstep/contract/errors';
import type { MountOption, MountRecord } from './facts.generated.ts';

/** Returns the KV version in a mount's options. The default is 1, as in Vault. */
export function kvVersion(options: readonly MountOption[]): 1 | 2 {
  return options.some(({ key, value }) => key === 'version' && value === '2') ? 2 : 1;
}

type GivenOptions = { readonly [key: string]: string };

/** Validates and returns the options of a new mount. The types `kv-v1` and `kv-v2` override the `version` option. */
export function newMountOptions(type: string, given: GivenOptions): readonly MountOption[] {
  const named = /^kv-v([12])$/.exec(type)?.[1];
  const options = named === undefined ? given : { ...given, version: named };
  requireKnown(type.startsWith('kv'), options);
  return Object.entries(options).map(([key, value]) => ({ key, value }));
}

/** Returns a mount's options after tuning. A KV mount can be upgraded to version 2, but never downgraded. */
export function tunedOptions(mount: MountRecord, given: GivenOptions): readonly MountOption[] {
  requireKnown(mount.kind === 'kv', given);
  const version = given['version'];
  if (version === undefined) return mount.options;
  if (version === '1' && kvVersion(mount.options) === 2)
    throw new LockstepError('invalid-input', 'cannot downgrade mount from version 2');
  return [{ key: 'version', value: version }];
}

function requireKnown(isKv: boolean, options: GivenOptions): void {
  const unknown = Object.keys(options).filter((name) => !isKv || name !== 'version');
  if (unknown.length > 0) throw new LockstepError('invalid-input', `options has unknown keys: ${unknown.join(', ')}`);
  const version = options['version'];
  if (version !== undefined && version !== '1' && version !== '2')
    throw new LockstepError('invalid-input', `invalid version provided: ${version}; kv has 1 and 2`);
}
