// The requests with which an operator contains a principal.
import type { ContainmentStatus, ExposedList } from '@lockstep/reports/containment-reports';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';

/** Contains a principal, and returns the status after the scans have ended. */
export async function containPrincipal(
  operator: TestClient,
  principal: string,
  fields?: JsonFields,
): Promise<ContainmentStatus> {
  return await waitForScan(operator, await startContainment(operator, principal, fields));
}

/** Contains a principal, and returns the containment's ID without waiting for the scans. */
export function startContainment(operator: TestClient, principal: string, fields: JsonFields = {}): Promise<string> {
  return operator.write('sys/containment/contain', { principal, ...fields }, 'data.containment.id');
}

export function readContainmentStatus(operator: TestClient, principal: string): Promise<ContainmentStatus> {
  return operator.write('sys/containment/status', { principal });
}

export function waitForScan(operator: TestClient, principal: string): Promise<ContainmentStatus> {
  return waitUntil(async () => {
    const status = await readContainmentStatus(operator, principal);
    return status.containment.state !== 'ending' && status;
  }, 'the end of the scans');
}

/** Sends the rotations that a containment's status asks for. */
export async function rotateAccounts(operator: TestClient, principal: string): Promise<void> {
  const { replace } = await readContainmentStatus(operator, principal);
  for (const { namespace, rotation } of replace.items) {
    if (rotation === null) continue;
    for (let done = 0; done < rotation.count; done++) await operator.write(namespace + rotation.path);
  }
}

export const listPaths = ({ items }: ExposedList): readonly string[] => items.map(({ path }) => path);
