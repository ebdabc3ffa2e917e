import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../api.ts';
import { formatPrintable } from '../output.ts';
import { createOkFinding, createWarningFinding, type DoctorFinding } from './finding.ts';
import { readAndDiagnose } from './read-and-diagnose.ts';

const path = 'sys/secret-rotations';
/** Number of secrets that one finding names. */
const namedSecretsMax = 5;

/** Reports the KV secrets that are overdue or soon due for rotation, among those that the token can see. */
export async function checkSecretRotations(api: ApiClient): Promise<readonly DoctorFinding[]> {
  return await readAndDiagnose(api, { path, subject: 'the rotation of KV secrets' }, ({ data = {} }) => {
    const secrets = [data['secrets']].flat().filter(isJsonObject);
    const { overdue, soon } = Object.groupBy(secrets, (secret) => (secret['overdue'] === true ? 'overdue' : 'soon'));
    const list = `lockstep read --format=json ${path}`;
    return [
      overdue &&
        createWarningFinding(
          `secrets are overdue for rotation: ${nameSecrets(overdue)}`,
          `write each new value with lockstep kv put; to list them: ${list}`,
        ),
      soon && createOkFinding(`secrets are due for rotation soon: ${nameSecrets(soon)}`),
      data['truncated'] === true
        ? createWarningFinding('more secrets are due for rotation than one response can list', `${list} within=0s`)
        : undefined,
    ].filter((finding) => finding !== undefined);
  });
}

function nameSecrets(secrets: readonly JsonObject[]): string {
  const names = secrets.slice(0, namedSecretsMax).map(({ namespace, mount, name, next_rotation_time: time }) => {
    const fullPath = [namespace, mount, name].map((part) => formatPrintable(part)).join('');
    return `${fullPath} (${formatPrintable(time).slice(0, 10)})`;
  });
  return names.join(', ') + (secrets.length > names.length ? ` and ${secrets.length - names.length} more` : '');
}
