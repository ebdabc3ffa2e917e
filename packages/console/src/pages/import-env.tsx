import { decodeText } from '@lockstep/client/text-decoding';
import { selectHoldingReferences } from '@lockstep/contract/field-references';
import { isReference, resolveEditableSecret, toEditableSecret } from '@lockstep/service/editable-secret';
import {
  describeExpansion,
  type EnvFile,
  ExpansionError,
  hasValues,
  parseEnvFile,
} from '@lockstep/service/env-file/parse';
import { envFileLengthMax } from '@lockstep/service/limits';
import type { JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import { ActionForm, Dialog } from '../components/forms.tsx';
import { ErrorMessage } from '../components/notices.tsx';
import type { JsonObject } from '../api/fields.ts';
import { toApiError } from '../api/use-query.ts';

const sizeRule = 'A .env file must not exceed 1 MiB.';

interface MergedEnvFile {
  readonly fields: JsonObject;
  /** Sentences that name the values which may differ from the file's text. */
  readonly notes: readonly string[];
}

/**
 * Adds the variables of a `.env` file to a secret's fields. A field that is not a string keeps its type if its text is
 * unchanged, and a field keeps its reference if that expands to the file's value.
 *
 * @param fields - In the form of `toEditableSecret`, like the result.
 * @param storesReferences - False for a version 1 mount.
 */
export function mergeEnvFile(fields: JsonObject, text: string, storesReferences: boolean): MergedEnvFile {
  const file = parsePastedFile(text);
  if (file.variables.size === 0) throw new Error('The text has no line of the form NAME=value.');
  if (!hasValues(file)) throw new Error('The text has no value. Put a name before a single value, as in NAME=value.');
  const changed = [...file.variables].filter(
    ([name, value]) => typeof fields[name] === 'string' || JSON.stringify(fields[name]) !== value,
  );
  const references = storesReferences ? file.references : {};
  const added = toEditableSecret({ fields: Object.fromEntries(changed), references });
  const merged = keepHoldingReferences(fields, { ...fields, ...added });
  return { fields: merged, notes: describeExpansion({ ...file, references }) };
}

/** Restores each reference of `before` that `after` replaces with its expansion. */
function keepHoldingReferences(before: JsonObject, after: JsonObject): JsonObject {
  const replaced = Object.entries(before).flatMap(([name, field]) =>
    isReference(field) && !isReference(after[name]) ? [[name, field.$reference] as const] : [],
  );
  if (replaced.length === 0) return after;
  const { fields } = resolveEditableSecret(after);
  const holding = selectHoldingReferences({ fields, references: Object.fromEntries(replaced) });
  return { ...after, ...Object.fromEntries(Object.keys(holding).map((name) => [name, before[name]])) };
}

function parsePastedFile(text: string): EnvFile {
  // The parser runs on the page's only thread.
  if (text.length > envFileLengthMax) throw new Error(sizeRule);
  try {
    return parseEnvFile(text);
  } catch (cause) {
    if (!(cause instanceof ExpansionError)) throw cause;
    const problems = cause.message.replaceAll('\n', '. ');
    throw new Error(`${problems}. To keep such a value as it is written, put it in single quotes.`, { cause });
  }
}

async function readEnvFile(file: File): Promise<string> {
  // A character takes up to three bytes. The length is checked again when the text is parsed.
  if (file.size > 3 * envFileLengthMax) throw new Error(sizeRule);
  return decodeText(new Uint8Array(await file.arrayBuffer()), `The file ${file.name}`);
}

interface ImportEnvProps {
  readonly text: string;
  readonly onInput: (text: string) => void;
  readonly onImport: (text: string) => void;
  readonly onClose: () => void;
}

export function ImportEnvDialog({ text, onInput, onImport, onClose }: ImportEnvProps): JSX.Element {
  const [fileError, setFileError] = useState('');
  const id = useId();
  const load = async ({ files }: HTMLInputElement): Promise<void> => {
    const file = files?.[0];
    if (file === undefined) return;
    try {
      onInput(await readEnvFile(file));
      setFileError('');
    } catch (error) {
      onInput('');
      setFileError(toApiError(error).message);
    }
  };
  return (
    <Dialog title="Paste a .env file" onClose={onClose} hasInput={text !== ''}>
      <p>Each variable adds or replaces a field. Nothing is stored until you save.</p>
      <ActionForm
        submitLabel="Import"
        onCancel={onClose}
        onSubmit={async () => {
          onImport(text);
          onClose();
        }}
      >
        <div class="field">
          <label for={id}>Content</label>
          <textarea
            id={id}
            class="mono masked"
            rows={5}
            spellcheck={false}
            aria-describedby={`${id}-hint`}
            value={text}
            onInput={(event) => onInput(event.currentTarget.value)}
          />
          <small id={`${id}-hint`}>One NAME=value on each line</small>
        </div>
        <label class="field">
          <span>Or choose a file</span>
          <input type="file" onChange={(event) => void load(event.currentTarget)} />
        </label>
        <ErrorMessage text={fileError} />
      </ActionForm>
    </Dialog>
  );
}
