import { statSync, existsSync, readFileSync } from 'node:fs';
import { unauthenticatedFileSuffix } from '@lockstep/audit/unauthenticated-log';

/** Reads both logs of a file device as one, with the lines that any other kind of device receives. */
export class AuditReader {
  #files: readonly string[] = [];
  #merged = '';
  #unauthenticatedRequests = new Set<string>();

  /** The result extends the previous one, unless a file was rotated or changed. */
  read(path: string): string {
    const otherPath = path + unauthenticatedFileSuffix;
    const files = [existsSync(otherPath) ? readFileSync(otherPath, 'utf8') : '', readFileSync(path, 'utf8')].map(
      (text) => text.slice(0, text.lastIndexOf('\n') + 1),
    );
    if (this.#files.some((text, at) => files[at]?.startsWith(text) !== true)) {
      this.#files = [];
      this.#merged = '';
      this.#unauthenticatedRequests.clear();
    }
    const [unauthenticated = [], main = []] = files.map((text, at) =>
      text.slice(this.#files[at]?.length).split('\n').slice(0, -1),
    );
    this.#files = files;
    for (const line of unauthenticated) this.#unauthenticatedRequests.add(findRequestLineId(line) ?? '');
    const first = unauthenticated.filter((line) => !line.includes('Z","type":"authenticated"'));
    const second = main.filter((line) => !this.#unauthenticatedRequests.has(findRequestLineId(line) ?? '-'));
    let taken = 0;
    for (const line of second) {
      for (; taken < first.length && getTime(first[taken]) <= getTime(line); taken++)
        this.#merged += `${first[taken]}\n`;
      this.#merged += `${line}\n`;
    }
    for (const line of first.slice(taken)) this.#merged += `${line}\n`;
    return this.#merged;
  }
}

function findRequestLineId(line: string): string | undefined {
  return /^[^,]*,"type":"request".*?"request":\{[^{]*"id":"([^"]+)"/s.exec(line)?.[1];
}

function getTime(line = ''): string {
  return /"time":"([^"]*)"/.exec(line)?.[1] ?? '';
}

/** Returns the size of the current files of both logs of a file device. */
export function countAuditBytes(auditFile: string): number {
  // An earlier release has only the main log.
  const other = statSync(auditFile + unauthenticatedFileSuffix, { throwIfNoEntry: false });
  return statSync(auditFile).size + (other?.size ?? 0);
}
