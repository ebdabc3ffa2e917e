// Hosts report whether a template renders, so its author could infer a value. See "No escalation" in docs/design/services.md.
import type { Call } from '@lockstep/contract/engine';
import type { TemplateFormat } from '@lockstep/service/delivery/file-spec';
import { findValueTest } from '@lockstep/service/delivery/plain-template';
import type { Need } from '@lockstep/service/needs';
import { type ParsedService, parseDefinition } from '@lockstep/service/parse-definition';
import { type KeyPath, ServiceError } from '@lockstep/service/service-error';
import type { Authorizer, StateReader } from '../../request/runtime-interfaces.ts';
import { getCallScope } from '../../request/scope.ts';
import { findCallerObstacle, requirePermissions } from './ownership.ts';
import { readService } from './read-services.ts';

interface DeclaredTemplate {
  readonly keyPath: KeyPath;
  readonly format: TemplateFormat;
  readonly paths: readonly string[];
  /** The entry of the definition, with the text and the sources. */
  readonly json: string;
}

/** @throws {ServiceError} `denied` if a new or changed template is not plain, and has a source that the caller cannot read. */
export function requireTemplateAccess(
  runtime: Authorizer & StateReader,
  call: Call,
  service: ParsedService,
  needs: readonly Need[],
): void {
  const templates = listTemplates(service);
  if (templates.length === 0) return;
  const [scope, permissions] = [getCallScope(call), requirePermissions(runtime, call)];
  const before = readService(runtime, scope, service.name);
  const kept = new Set(
    before && listTemplates(parseDefinition(before.name, before.definition)).map(({ json }) => json),
  );
  const lacking = new Set(
    needs.flatMap((need) => (findCallerObstacle(runtime, scope, permissions, need) === undefined ? [] : need.path)),
  );
  for (const { keyPath, format, paths, json } of templates) {
    const line = kept.has(json) ? undefined : findValueTest(format);
    if (line === undefined) continue;
    // An SVID's key logs in as the service, also after the service gets other needs.
    const hidden = paths.find((path) => (path === 'svid' ? call.caller?.hasSudo !== true : lacking.has(path)));
    if (hidden === undefined) continue;
    const rule = `uses "${hidden}", which you cannot read, so its template may only insert fields, each with a default and one encoding filter at most; simplify line ${line} of the template, or ask an administrator to write it`;
    throw new ServiceError(service.name, keyPath, rule, 'denied');
  }
}

function listTemplates({ definition, variables, files, sources }: ParsedService): readonly DeclaredTemplate[] {
  const describe = (section: 'env' | 'files', name: string, format: TemplateFormat): DeclaredTemplate => ({
    keyPath: [section, name],
    format,
    paths: sources.filter(({ keyPath }) => keyPath[0] === section && keyPath[1] === name).map(({ path }) => path),
    json: JSON.stringify(definition[section]?.[name]),
  });
  return [
    ...variables.flatMap((one) => (one.kind === 'template' ? describe('env', one.name, one.format) : [])),
    ...files.flatMap(({ name, format }) => (format.kind === 'template' ? describe('files', name, format) : [])),
  ];
}
