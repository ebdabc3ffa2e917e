import { temporaryAccessOption } from '@lockstep/contract/temporary-access';
import { LockstepError } from '@lockstep/contract/errors';
import { awaitsTakeOver, awaitsTakeOverOption } from '@lockstep/contract/take-over';
import type { MountOption, MountRecord } from './facts.generated.ts';

/** Returns the KV version in a mount's options. The default is 1, as in Vault. */
export function getKvVersion(options: readonly MountOption[]): 1 | 2 {
  return options.some(({ key, value }) => key === 'version' && value === '2') ? 2 : 1;
}

type RawOptions = { readonly [key: string]: string };

/**
 * Validates and returns the options of a new mount. The types `kv-v1` and `kv-v2` override the `version` option.
 *
 * @param isAws - True for the AWS secrets engine, which may await a take-over, and allow temporary access.
 */
export function buildMountOptions(type: string, given: RawOptions, isAws = false): readonly MountOption[] {
  const typeVersion = /^kv-v([12])$/.exec(type)?.[1];
  const options = typeVersion === undefined ? given : { ...given, version: typeVersion };
  const { [awaitsTakeOverOption]: _, ...others } = options;
  validateOptions({ isKv: type.startsWith('kv'), isAws }, isAws && awaitsTakeOver(options) ? others : options);
  return Object.entries(options).map(([key, value]) => ({ key, value }));
}

/** Returns a mount's options after tuning. A KV mount can be upgraded to version 2, but never downgraded. */
export function updateMountOptions(mount: MountRecord, given: RawOptions): readonly MountOption[] {
  validateOptions({ isKv: mount.kind === 'kv', isAws: mount.kind === 'aws' && !mount.path.startsWith('auth/') }, given);
  if (given['version'] === '1' && getKvVersion(mount.options) === 2)
    throw new LockstepError('invalid-input', 'cannot downgrade mount from version 2');
  const kept = mount.options.filter(({ key }) => !Object.hasOwn(given, key));
  return [...kept, ...Object.entries(given).map(([key, value]) => ({ key, value }))];
}

function validateOptions({ isKv, isAws }: Record<'isKv' | 'isAws', boolean>, options: RawOptions): void {
  const unknown = Object.keys(options).filter(
    (name) => !(isKv && name === 'version') && !(isAws && name === temporaryAccessOption),
  );
  if (unknown.length > 0) throw new LockstepError('invalid-input', `options has unknown keys: ${unknown.join(', ')}`);
  if (!['true', 'false'].includes(options[temporaryAccessOption] ?? 'false'))
    throw new LockstepError('invalid-input', `the option ${temporaryAccessOption} must be true or false`);
  const version = options['version'];
  if (version !== undefined && version !== '1' && version !== '2')
    throw new LockstepError('invalid-input', `invalid version provided: ${version}; kv has 1 and 2`);
}
