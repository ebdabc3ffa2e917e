import { statfsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '../api.ts';
import { readNodeConfigFile } from '../bootstrap/node-config-file.ts';
import { type DoctorFinding, createOkFinding, createProblemFinding, createWarningFinding } from './finding.ts';

const auditBytesMin = 1024 ** 3;

/** Checks the permissions of the files in a node's configuration, and the free space for its audit logs. */
export function diagnoseLocalFiles(configFile: string): readonly DoctorFinding[] {
  const config = readNodeConfigFile(configFile);
  const resolvePath = (path: string): string => resolve(dirname(configFile), path);
  const audits = (Array.isArray(config['audit']) ? config['audit'] : []).filter(isObject);
  const found = [
    ...secretFiles(config).flatMap((path) => modeFinding(resolvePath(path))),
    ...audits.flatMap(({ path }) => (typeof path === 'string' ? spaceFinding(dirname(resolvePath(path))) : [])),
  ];
  return found.length > 0
    ? found
    : [createOkFinding("this node's files are private, and the audit log has enough disk space")];
}

/** Returns the data directory and all key files in the configuration. */
function secretFiles(config: JsonObject): readonly string[] {
  const keys = (section: JsonObject): readonly string[] =>
    Object.entries(section).flatMap(([name, value]) => {
      if (Array.isArray(value)) return value.filter(isObject).flatMap(keys);
      if (isObject(value)) return keys(value);
      return typeof value === 'string' && /^(tls_key_file|key_file|data_dir)$/.test(name) ? [value] : [];
    });
  return keys(config);
}

function modeFinding(path: string): readonly DoctorFinding[] {
  const mode = statSync(path, { throwIfNoEntry: false })?.mode;
  if (mode === undefined) return [createProblemFinding(`${path} does not exist`, `ls -l ${dirname(path)}`)];
  return (mode & 0o077) === 0
    ? []
    : [createWarningFinding(`${path} is accessible to other users on this machine`, `chmod go= ${path}`)];
}

function spaceFinding(folder: string): readonly DoctorFinding[] {
  try {
    const { bavail, bsize } = statfsSync(folder);
    const free = bavail * bsize;
    if (free >= auditBytesMin) return [];
    return [
      createWarningFinding(
        `the audit directory ${folder} has ${Math.floor(free / 1024 ** 2)} MiB free`,
        `df -h ${folder}   (docs/operations/audit.md, rotation)`,
      ),
    ];
  } catch {
    return [createProblemFinding(`the audit directory ${folder} can't be read`, `ls -ld ${folder}`)];
  }
}
