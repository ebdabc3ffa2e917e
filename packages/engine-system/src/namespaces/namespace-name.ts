import { LockstepError } from '@lockstep/contract/errors';

const namespaceNameLengthMax = 64;

/** Names that a request path could not tell from a built-in mount or from the root namespace. */
const reservedNames: ReadonlySet<string> = new Set(['root', 'sys', 'auth', 'audit', 'identity', 'cubbyhole']);

/** Excludes slashes, the policy wildcards `+` and `*`, and characters that an HTTP header cannot carry. */
const namePattern = /^(?!\.+$)[\w.~:@=-]+$/;

export function isNamespaceName(name: string): boolean {
  return name.length <= namespaceNameLengthMax && namePattern.test(name) && !reservedNames.has(name.toLowerCase());
}

/** Throws `invalid-input` unless `name` is a valid name for a namespace. */
export function requireNamespaceName(name: string): void {
  if (isNamespaceName(name)) return;
  throw new LockstepError('invalid-input', describeInvalidName(name), { field: 'name' });
}

function describeInvalidName(name: string): string {
  if (/\/(?:seal|unseal|seal-status)$/.test(name))
    return 'a namespace cannot be sealed, because every node must apply every write; lock it instead';
  if (name.includes('/')) return 'namespace name cannot contain /; select the parent namespace with X-Vault-Namespace';
  if (reservedNames.has(name.toLowerCase()))
    return `"${name}/" is a reserved path and cannot be used as a namespace name`;
  return `namespace name must be 1 to ${namespaceNameLengthMax} ascii letters, digits or any of ._~:@=-`;
}
