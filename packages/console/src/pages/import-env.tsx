import { parseEnvFile } from '@lockstep/service/env-file';
import type { JSX } from 'preact';
import { ActionForm, Dialog, TextAreaField } from '../components/forms.tsx';
import type { JsonObject } from '../api/fields.ts';

/** Maximum length of a `.env` file. A secret cannot be larger, and the parser runs on the page's only thread. */
const envFileLengthMax = 1024 * 1024;

/**
 * Adds the variables of a `.env` file to a secret's fields. A field that is not a string keeps its type if its text is
 * unchanged.
 */
export function mergeEnvFile(fields: JsonObject, text: string): JsonObject {
  if (text.length > envFileLengthMax) throw new Error('A .env file must not exceed 1 MiB.');
  const variables = [...parseEnvFile(text)];
  if (variables.length === 0) throw new Error('The text has no line of the form NAME=value.');
  const changed = variables.filter(
    ([name, value]) => typeof fields[name] === 'string' || JSON.stringify(fields[name]) !== value,
  );
  return { ...fields, ...Object.fromEntries(changed) };
}

interface ImportEnvProps {
  readonly onImport: (text: string) => void;
  readonly onClose: () => void;
}

export function ImportEnvDialog({ onImport, onClose }: ImportEnvProps): JSX.Element {
  const load = async ({ files, form }: HTMLInputElement): Promise<void> => {
    const box = form?.elements.namedItem('text');
    const text = await files?.[0]?.slice(0, 4 * envFileLengthMax + 1).text();
    if (box instanceof HTMLTextAreaElement && text !== undefined) box.value = text;
  };
  return (
    <Dialog title="Paste a .env file" onClose={onClose}>
      <p>Each variable adds or replaces a field. Nothing is stored until you save.</p>
      <ActionForm
        submitLabel="Import"
        onCancel={onClose}
        onSubmit={async (field) => {
          onImport(field('text'));
          onClose();
        }}
      >
        <TextAreaField name="text" label="Content" hint="One NAME=value on each line" isMasked />
        <label class="field">
          <span>Or choose a file</span>
          <input type="file" onChange={(event) => void load(event.currentTarget)} />
        </label>
      </ActionForm>
    </Dialog>
  );
}
