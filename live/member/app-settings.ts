/** The models of an API key, and the settings with which applications use it. */
import type { ApiKeyClient } from '../client/api-keys.ts';
import {
  describeModel,
  KEY_VARIABLE,
  listApplications,
  type Application,
} from '../client/application-settings.ts';
import { copyable, fold, note, paragraph, stack } from './elements.ts';

export async function showAppSettings(client: ApiKeyClient, id: string): Promise<HTMLElement> {
  const access = await client.readAccess(id);
  return stack(
    paragraph(access.models.length > 0 ? 'This key can use these models:' : 'This key can use no model.'),
    ...access.models.map((model) => note(describeModel(model))),
    paragraph(`The settings below read the key from the variable ${KEY_VARIABLE}.`),
    ...listApplications(access).map((application) => fold(application.name, () => showApp(application))),
  );
}

function showApp(application: Application): HTMLElement {
  if ('unavailable' in application) return note(application.unavailable);
  const { name, file, text } = application;
  return copyable(file === null ? `Shell commands for ${name}` : `Contents of ${file}`, text);
}
