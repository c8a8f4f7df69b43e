import js from '@eslint/js';
import globals from 'globals';

export default [
    js.configs.recommended,
    {
        languageOptions: {globals: globals.browser},
        linterOptions: {reportUnusedDisableDirectives: 'error'},
        rules: {
            'eqeqeq': ['error', 'always', {null: 'ignore'}],
            'no-eval': 'error',
            'no-var': 'error',
            'prefer-const': 'error',
            // The page shows what strangers have written into znodes, so text must never be parsed as HTML.
            'no-restricted-properties': [
                'error',
                ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({property})),
            ],
        },
    },
];
