// SPIFFE IDs and trust domain names (SPIFFE-ID §2).
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { fieldError } from '@lockstep/contract/errors';
import type { FieldSpec } from '@lockstep/contract/fields';

/** Maximum length of a SPIFFE ID, in bytes (SPIFFE-ID §2.3). */
const spiffeIdLengthMax = 2_048;
/** Maximum length of a trust domain's name, in bytes (SPIFFE-ID §2.3). */
const trustDomainLengthMax = 255;

/** The valid ID of a workload. */
export interface SpiffeId {
  /** The whole ID, such as `spiffe://example.org/ns/web`. */
  readonly uri: string;
  readonly trustDomain: string;
  /** The path without its leading slash, such as `ns/web`. It is case-sensitive and never empty. */
  readonly workloadId: string;
}

export const spiffeScheme = 'spiffe://';

/** Returns undefined unless `uri` is a valid SPIFFE ID with a path. Nothing is normalized or percent-decoded. */
export function parseSpiffeId(uri: string): SpiffeId | undefined {
  if (uri.length > spiffeIdLengthMax || !uri.startsWith(spiffeScheme)) return undefined;
  const [trustDomain = '', ...segments] = uri.slice(spiffeScheme.length).split('/');
  if (!isTrustDomainName(trustDomain) || segments.length === 0 || !segments.every(isPathSegment)) return undefined;
  return { uri, trustDomain, workloadId: segments.join('/') };
}

/** Reports whether `text` is exactly one path segment (SPIFFE-ID §2.2). */
export const isPathSegment = (text: string): boolean => /^[\w.-]+$/.test(text) && text !== '.' && text !== '..';

/** The rule of {@link isPathSegment}, for error messages. */
export const pathSegmentRule = 'one path segment of letters, digits, ".", "-" and "_", other than "." and ".."';

const isTrustDomainName = (text: string): boolean =>
  text.length <= trustDomainLengthMax && /^[a-z\d_-]+(?:\.[a-z\d_-]+)*$/.test(text);

const removeScheme = (text: string): string => (text.startsWith(spiffeScheme) ? text.slice(spiffeScheme.length) : text);

/**
 * Declares a text field as a trust domain's name. The client may add `spiffe://`, which the handler does not receive.
 */
export function trustDomainField<T>(spec: FieldSpec<T>): FieldSpec<T> {
  const parse = (field: string, raw: unknown): T => {
    const name = removeScheme(String(spec.parse(field, raw)));
    if (!isTrustDomainName(name))
      throw fieldError(field, 'must be a name such as example.org, of lower-case letters, digits, ".", "-" and "_"');
    return spec.parse(field, name);
  };
  return { ...withCanonicalForm(spec, removeScheme), keepsSpelling: false, parse };
}
