import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { refuseNulls, textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { readClusterCa, readRetainedClusterCas } from '@lockstep/engine-system/cluster-state';
import type { ClusterCa, SystemFact } from '@lockstep/engine-system/facts.generated';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { parsePemBlocks } from '@lockstep/contract/pem';

/** Maximum number of replaced cluster CAs in the state. Each restore into a new cluster adds one. */
const retainedClusterCasMax = 8;
/** Maximum length of a cluster CA's certificate in PEM, which has about 650 characters. */
const clusterCaPemLengthMax = 8_192;

/**
 * Makes the CA of a restored snapshot the cluster CA, so that the clients of a lost cluster need no change. Each node
 * then replaces its certificate (`node/tls/certificate-renewal.ts`).
 * Peers verify keys, so the CA admits no node of the lost cluster.
 */
export const adoptCaRoute: Route<SystemFact> = createRouteFactory<SystemFact>().reviewed({
  operation: 'write',
  path: 'cluster/adopt-ca',
  summary: "Issue the nodes' certificates from the cluster CA of a restored snapshot",
  needsSudo: true,
  fields: refuseNulls({
    certificate: textField({
      description: 'Certificate of the CA that clients trust, in PEM',
      required: true,
      max: clusterCaPemLengthMax,
    }),
  }),
  handle: ({ state, now }, { certificate }) => {
    const [block, ...others] = parsePemBlocks(certificate, 'certificate');
    if (block?.label !== 'CERTIFICATE' || others.length > 0)
      throw fieldError('certificate', 'must be exactly one certificate in PEM');
    const ca = listClusterCas(state).find((one) => Buffer.compare(one.certificate, block.der) === 0);
    if (ca === undefined)
      throw fieldError(
        'certificate',
        "is not a CA whose key this cluster holds; restore the old cluster's snapshot first, and pass that cluster's ca.pem",
      );
    const { notBeforeMs, notAfterMs } = parseCertificate(ca.certificate, 'certificate');
    if (now < notBeforeMs || now >= notAfterMs) throw fieldError('certificate', 'has expired or is not yet valid');
    return { facts: buildCaReplacementFacts(state, ca), reply: {} };
  },
});

/** Returns the facts that make `ca` the cluster CA, and retain the CA that it replaces. */
export function buildCaReplacementFacts(state: ReadableState, ca: ClusterCa): readonly SystemFact[] {
  const others = listClusterCas(state).filter((one) => Buffer.compare(one.certificate, ca.certificate) !== 0);
  return [
    { type: 'clusterCaCreated', ...ca },
    { type: 'clusterCasRetained', cas: others.slice(0, retainedClusterCasMax) },
  ];
}

/** Returns the cluster CA, and then the CAs that it has replaced. */
export function listClusterCas(state: ReadableState): readonly ClusterCa[] {
  return [readClusterCa(state), ...readRetainedClusterCas(state)].filter((ca) => ca !== undefined);
}
