// Handles `issuer_ref` in a request body, which Terraform sends. The field is only checked against the issuer in use.
// Letting it select an issuer would bypass policies on the `issuer/NAME/…` paths.
import type { Call } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import type { IssuerPathParams, RolePathParams } from '../certificates/issue-fields.ts';
import { resourceNameLengthMax } from '../limits.ts';
import { requireRole } from '../roles/role-profile.ts';
import { findIssuer } from './load-issuer.ts';

export const expectedIssuerRefFields = {
  issuer_ref: textField({
    default: 'default',
    max: resourceNameLengthMax,
    description: 'must be "default" or the issuer that this path uses; the issuer/NAME paths select another one',
  }),
};

/**
 * Wraps a handler to check `issuer_ref` in the request body. The request is rejected if it names an issuer other than
 * the one in use: the role's issuer or the default issuer.
 */
export function withIssuerRefMismatchCheck<V extends IssuerPathParams & Partial<RolePathParams>, R>(
  handle: (call: Call, values: V) => R,
): (call: Call, values: V) => R {
  return (call, values) => {
    const { role, issuer_ref: expected = '' } = values;
    const actual = role === undefined ? 'default' : requireRole(call.state, role).profile.role.issuer_ref;
    const isSet = expected !== '' && expected !== 'default';
    if (isSet && findIssuer(call.state, expected)?.id !== findIssuer(call.state, actual)?.id)
      throw fieldError(
        'issuer_ref',
        `cannot select another issuer on this path; use the path under issuer/${expected}/`,
      );
    return handle(call, { ...values, issuer_ref: actual });
  };
}
