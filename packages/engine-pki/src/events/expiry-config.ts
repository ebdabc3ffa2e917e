import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { durationField, listField, type FieldValues, refuseNulls } from '@lockstep/contract/fields';
import type { PkiFact } from '../facts.generated.ts';
import { resourceNameLengthMax } from '../limits.ts';
import { readExpiryScanState } from './expiry-record.ts';

/**
 * Maximum number of roles in the filter for certificate expiry events. Each scan step writes the filter to the Raft
 * log.
 */
const rolesPerExpiryEventFilterMax = 64;

type Values = FieldValues<typeof expiryEventConfigFields>;

const expiryEventConfigFields = refuseNulls({
  certificate_notice: durationField({ description: 'report a certificate this long before it expires; 0 is off' }),
  issuer_notice: durationField({ description: 'report an issuer daily from this long before it expires; 0 is off' }),
  roles: listField({ description: 'report only certificates of these roles; empty for all' }),
});

const route = createRouteFactory<PkiFact>();

export const expiryEventConfigRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/expiry-events',
    summary: 'Read the expiry event configuration',
    fields: {},
    handle: readExpiryEventConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/expiry-events',
    summary: 'Configure events for expiring certificates and issuers',
    fields: expiryEventConfigFields,
    handle: writeExpiryEventConfig,
  }),
];

function readExpiryEventConfig({ state }: Call): Decision<PkiFact> {
  const { certificateNoticeSeconds, issuerNoticeSeconds, roles } = readExpiryScanState(state);
  const data = { certificate_notice: certificateNoticeSeconds, issuer_notice: issuerNoticeSeconds, roles };
  return { reply: { data } };
}

/**
 * Configures the events that warn of expiring certificates and issuers. Omitted fields keep their values. The
 * background scan restarts, so earlier warnings are sent again.
 */
function writeExpiryEventConfig(call: Call, values: Values): Decision<PkiFact> {
  const before = readExpiryScanState(call.state);
  const roles = values.roles ?? before.roles;
  if (roles.length > rolesPerExpiryEventFilterMax || roles.some((role) => role.length > resourceNameLengthMax))
    throw fieldError(
      'roles',
      `must be at most ${rolesPerExpiryEventFilterMax} names of at most ${resourceNameLengthMax} characters`,
    );
  const certificateNoticeSeconds = values.certificate_notice ?? before.certificateNoticeSeconds;
  const issuerNoticeSeconds = values.issuer_notice ?? before.issuerNoticeSeconds;
  const dueMs = certificateNoticeSeconds === 0 && issuerNoticeSeconds === 0 ? 0 : call.now;
  const start = { fromSeconds: 0, untilSeconds: 0, cursor: '', issuersDueMs: 0, dueMs };
  return {
    facts: [{ type: 'expiryScanChanged', certificateNoticeSeconds, issuerNoticeSeconds, roles, ...start }],
    reply: {},
  };
}
