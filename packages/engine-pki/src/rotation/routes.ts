import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { bundleReportFields, deleteBundleReport, reporterFields } from '@lockstep/x509/bundle-reports';
import { pageFields } from '../certificates/list-page.ts';
import type { PkiFact } from '../facts.generated.ts';
import { activateRotation, activationFields, startRotation, taintFields, taintRotation } from './commands.ts';
import { readRotationSettings, rotationConfigFields, writeRotationSettings } from './config.ts';
import * as delegations from './delegations.ts';
import { readRotationStatus } from './status.ts';
import { readTrustBundle, readTrustBundlePem, reportTrustBundle } from './trust-bundle.ts';

const route = createRouteFactory<PkiFact>();

/**
 * The routes that replace a CA by hand. Each command also takes the other steps that are due, so all of these bind it.
 */
const manualSteps = [
  'root/generate/internal',
  'root/rotate/internal',
  'root/replace',
  'intermediate/generate/internal',
  'config/issuers',
];

export const rotationRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/rotation',
    summary: 'Read the automatic CA rotation configuration',
    fields: {},
    handle: readRotationSettings,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/rotation',
    restrictedBy: manualSteps,
    summary: 'Configure automatic CA rotation',
    fields: rotationConfigFields,
    handle: writeRotationSettings,
  }),
  route.harmless({
    operation: 'read',
    path: 'rotation',
    summary: 'Read the stage of the CA rotation and its next step',
    fields: {},
    handle: readRotationStatus,
  }),
  route.reviewed({
    operation: 'write',
    path: 'rotation/start',
    restrictedBy: manualSteps,
    summary: 'Prepare the next CA now',
    fields: {},
    handle: startRotation,
  }),
  route.reviewed({
    operation: 'write',
    path: 'rotation/activate',
    restrictedBy: manualSteps,
    summary: 'Make the prepared CA the default issuer now',
    fields: activationFields,
    handle: activateRotation,
  }),
  route.reviewed({
    operation: 'write',
    path: 'rotation/taint',
    restrictedBy: [...manualSteps, 'issuer/:issuer_ref/revoke'],
    summary: 'Replace and revoke a CA whose key is compromised',
    fields: taintFields,
    isPriority: true,
    handle: taintRotation,
  }),
  route.harmless({
    operation: 'read',
    path: 'trust-bundle',
    summary: 'Read the trusted roots and their sequence number',
    fields: {},
    isPublic: true,
    handle: readTrustBundle,
  }),
  route.harmless({
    operation: 'read',
    path: 'trust-bundle/pem',
    summary: 'Read the trusted roots in PEM',
    fields: {},
    isPublic: true,
    handle: readTrustBundlePem,
  }),
  route.harmless({
    operation: 'write',
    path: 'trust-bundle/report',
    summary: 'Report the trust bundle that the caller holds',
    fields: bundleReportFields,
    handle: reportTrustBundle,
  }),
  route.harmless({
    operation: 'delete',
    path: 'trust-bundle/report',
    summary: "Withdraw the caller's report of the trust bundle",
    fields: reporterFields,
    handle: deleteBundleReport,
  }),
  route.harmless({
    operation: 'list',
    path: 'delegations',
    summary: 'List delegations',
    fields: pageFields,
    handle: delegations.listDelegations,
  }),
  route.harmless({
    operation: 'read',
    path: 'delegations/:name',
    summary: 'Read a delegation',
    fields: delegations.delegationNameFields,
    handle: delegations.readDelegation,
  }),
  route.reviewed({
    operation: 'write',
    path: 'delegations/:name',
    restrictedBy: ['root/sign-intermediate'],
    rejectsUnknownFields: true,
    summary: 'Allow another mount to obtain intermediate CA certificates',
    fields: delegations.delegationFields,
    form: { common: ['mount', 'common_name', 'max_ttl', 'permitted_dns_domains'] },
    handle: delegations.writeDelegation,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'delegations/:name',
    summary: 'Delete a delegation',
    fields: delegations.delegationNameFields,
    handle: delegations.deleteDelegation,
  }),
];
