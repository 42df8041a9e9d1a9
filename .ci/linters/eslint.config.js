import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  { files: ['**/*.js'], languageOptions: { globals: globals.browser } },
  { rules: { 'no-restricted-imports': ['error', { name: './app.js', message: 'Importing the entry module starts the console.' }] } },
  { files: ['**/*.mjs'], languageOptions: { globals: globals.node } },
];
