import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { readTextFile } from '@lockstep/client/text-file';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { TemplateFormat } from './file-spec.ts';
import { parseTemplate } from './parse-template.ts';
import type { Setting } from './setting.ts';

/** Maximum size of a template's file. Each delivery parses the template again. */
const templateBytesMax = 128 * 1024;

/**
 * Reads and checks a file's `template` or `template_file`. Returns undefined if it has neither.
 *
 * @param directory - The directory to which `template_file` is relative. Without it, that key is refused.
 * @throws {ConfigError}
 */
export function parseTemplateSetting(
  file: Setting,
  sourceNames: readonly string[] | undefined,
  directory: string | undefined,
): TemplateFormat | undefined {
  const inline = file.get('template').optional;
  const path = file.get('template_file').optional;
  const setting = inline ?? path;
  if (setting === undefined) return undefined;
  for (const key of [
    'format',
    'field',
    'prefix',
    'reader',
    'password',
    ...(inline === undefined ? [] : ['template_file']),
  ])
    if (file.get(key).optional !== undefined) setting.fail(`cannot be combined with ${key}`);
  const text = inline?.asText() ?? readTemplateFile(setting, directory);
  try {
    parseTemplate(text, sourceNames);
  } catch (error) {
    setting.fail(`is invalid at ${getErrorMessage(error)}`);
  }
  return { kind: 'template', text, sourceNames };
}

function readTemplateFile(setting: Setting, directory: string | undefined): string {
  if (directory === undefined) return setting.fail('is not available to a pod or a service; put the text in template');
  const path = resolve(directory, setting.asText());
  let text = '';
  try {
    const status = statSync(path);
    if (status.isFile() && status.size <= templateBytesMax) text = readTextFile(path);
  } catch (error) {
    setting.fail(`cannot be read: ${getErrorMessage(error)}`);
  }
  // An empty file is probably one that is being replaced.
  if (text !== '') return text;
  return setting.fail(`must be a file with 1 to ${templateBytesMax} bytes`);
}
